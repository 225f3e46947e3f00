#!/usr/bin/env bash
# trees.sh FILES BYTES: a tree of small files and a large one there and back with the aws cli, rclone, s5cmd and s3cmd.
set -euo pipefail
trap 'echo "line $LINENO: $BASH_COMMAND" >&2' ERR
: "${AWS_ENDPOINT_URL:?}" "${S3_ENDPOINT_URL:?}" # a client without its endpoint would talk to AWS
files=$1 large=$2 bucket=trees-$1
free=$(($(df -Pk . | awk 'END {print $4}') * 1024))
if ((free < 8 * large)); then # two tests with two copies each, and what is not vacuumed yet
	echo "$PWD has room for $free bytes: this needs $((8 * large))" >&2
	exit 1
fi
mkdir -p tree/sub/deep
for ((i = 1; i <= files; i++)); do echo "$i" > "tree/f $i+ü.txt"; done
head -c "$large" /dev/urandom > tree/sub/deep/large
aws s3 mb "s3://$bucket" > /dev/null

secure=$([[ $AWS_ENDPOINT_URL == https* ]] && echo True || echo False)
host=${AWS_ENDPOINT_URL#*://}
printf '%s\n' '[default]' "host_base = $host" "host_bucket = $host" "use_https = $secure" "signurl_use_https = $secure" "ca_certs_file = $AWS_CA_BUNDLE" > .s3cfg
export RCLONE_CONFIG_W_TYPE=s3 RCLONE_CONFIG_W_PROVIDER=Other RCLONE_CONFIG_W_ENV_AUTH=true RCLONE_CONFIG_W_ENDPOINT=$AWS_ENDPOINT_URL
s5=(s5cmd --endpoint-url "$S3_ENDPOINT_URL")

# Each makes the second directory like the first, and a link to an object.
with_aws() { aws s3 sync --only-show-errors --delete "$1" "$2"; }
link_aws() { aws s3 presign "$1"; }
with_rclone() { rclone --config= sync "${1/#s3:\/\//W:}" "${2/#s3:\/\//W:}"; }
link_rclone() { rclone --config= --quiet link --expire=1h "${1/#s3:\/\//W:}"; }
with_s5cmd() { "${s5[@]}" sync --delete "${1/%"/$client/"/"/$client/*"}" "$2" > /dev/null; }
link_s5cmd() { "${s5[@]}" presign "$1"; }
with_s3cmd() { s3cmd --config=.s3cfg --quiet sync --delete-removed "$1" "$2"; }
link_s3cmd() { s3cmd --config=.s3cfg signurl "$1" +3600; }

for client in aws rclone s5cmd s3cmd; do
	began=$SECONDS there=s3://$bucket/$client/
	mkdir back
	"with_$client" tree/ "$there"
	"with_$client" "$there" back/
	diff -r tree back
	rm "back/f 1+ü.txt"
	echo changed > "back/f 2+ü.txt"
	"with_$client" back/ "$there"
	[[ $("${s5[@]}" ls "$there*" | wc -l) == "$files" ]]
	link=$("link_$client" "${there}f 2+ü.txt")
	[[ $(curl -sS --cacert "$AWS_CA_BUNDLE" "$link") == changed ]]
	[[ $client != s3cmd ]] || s3cmd --config=.s3cfg --quiet mv "${there}f 2+ü.txt" "${there}moved"
	[[ $client != s5cmd ]] || "${s5[@]}" mv "${there}f 2+ü.txt" "${there}moved" > /dev/null
	[[ $client != aws || -z $(aws s3 sync --dryrun --delete back "$there") ]]
	"${s5[@]}" rm "$there*" > /dev/null
	rm -r back
	echo "$client: $((SECONDS - began)) s"
done
aws s3 rb "s3://$bucket" > /dev/null
