# Runs the gate on a version tag, and then publishes the tag under the name of the repository in which it runs:
#   the packages, as a GitHub release
#   ghcr.io/OWNER/REPOSITORY:VERSION and :VERSION-compat
#   oci://ghcr.io/OWNER/REPOSITORY/charts/weed
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  gate:
    uses: ./.github/workflows/ci.yml

  # The build runs other people's tools, so it has no right to publish.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: golang:1.26-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - name: Check that the source and the chart have the tag's version
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -Fx "const release = \"$version\"" cmd/version.go
          grep -Fx "version: $version" deploy/helm/Chart.yaml
          grep -Fx "appVersion: \"$version\"" deploy/helm/Chart.yaml
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends mmdebstrap gpg
      - run: make packages
      - name: Check that no image was left out
        run: ls dist/weed-*-image{,-compat}-{amd64,arm64}.tar
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: dist

  publish:
    needs: [gate, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: dist
          path: dist
      - name: Log in
        run: |
          printf 'VERSION=%s\nIMAGE=ghcr.io/%s\n' "${GITHUB_REF_NAME#v}" "${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
      - name: Push both images
        run: |
          for kind in "" -compat; do
            for arch in amd64 arm64; do
              skopeo copy "oci-archive:dist/weed-$VERSION-image$kind-$arch.tar" "docker://$IMAGE:$VERSION$kind-$arch"
            done
            docker buildx imagetools create --tag "$IMAGE:$VERSION$kind" "$IMAGE:$VERSION$kind"-{amd64,arm64}
          done
      - name: Push the chart, with that image as its default
        run: |
          sed -i "s|^  repository: weed$|  repository: $IMAGE|" deploy/helm/values.yaml
          helm package deploy/helm --destination dist
          helm template "dist/weed-$VERSION.tgz" | grep -F "image: \"$IMAGE:$VERSION\""
          helm push "dist/weed-$VERSION.tgz" "oci://$IMAGE/charts"
      - name: Create the release
        working-directory: dist
        run: |
          sha256sum weed* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" ./* --verify-tag --title "weed $VERSION" --notes \
            "The images are \`$IMAGE:$VERSION\` and \`$IMAGE:$VERSION-compat\`. In the second one, \`/usr/share/doc/SOURCES.txt\` says where to get the source of its Debian packages. See [the changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
