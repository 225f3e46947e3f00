# Writes the manual's provider block. From here on only that block tells Terraform where the gateway is.
# shellcheck disable=SC2016
sed -n '/^```hcl$/,/^```$/{/^```/!p}' "$(dirname "$0")/../../../../../docs/reference/identity.md" | sed "s|http://127.0.0.1:8333|$AWS_ENDPOINT_URL|" >provider.tf
grep -q "s3control *= \"$AWS_ENDPOINT_URL\"" provider.tf
unset AWS_ENDPOINT_URL AWS_REGION AWS_DEFAULT_REGION
