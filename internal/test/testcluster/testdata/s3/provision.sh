#!/bin/bash
# Sets up a store with the mc commands that the provisioning jobs of MinIO's and Bitnami's charts use, twice.
set -euxo pipefail

shows() { local out; out=$("${@:2}") && grep -q -- "$1" <<<"$out"; }
fails() { ! "$@"; }

echo '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::files", "arn:aws:s3:::files/*"]}]}' > all.json
sed 's/s3:\*/s3:GetObject/' all.json > read.json
echo '{"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 7}, "NoncurrentVersionExpiration": {"NoncurrentDays": 3}}]}' > rules.json

# The charts' root key has at least eight characters, as mc alias set demands.
export MC_HOST_first=http://$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY@${AWS_ENDPOINT_URL#http://}
export MC_HOST_app=http://app:app-secret@${AWS_ENDPOINT_URL#http://}
mc admin user add first chart chart-secret
mc admin policy attach first consoleAdmin --user=chart
mc alias set s "$AWS_ENDPOINT_URL" chart chart-secret

for _ in install upgrade; do
	mc admin service restart s --wait --json
	mc admin policy info s files || mc admin policy create s files all.json
	mc admin user add s ann ann-secret
	shows 'PolicyName: files' mc admin user info s ann || mc admin policy attach s files --user=ann
	mc admin user enable s ann
	mc admin group add s staff ann
	shows 'Policy: files' mc admin group info s staff || mc admin policy attach s files --group=staff
	mc admin group enable s staff
	mc admin user svcacct info s app || mc admin user svcacct add --access-key app --secret-key app-secret --policy read.json s ann

	mc mb s/locked --ignore-existing --region=eu-west-1 --with-lock
	if mc stat s/files; then mc rm -r --force s/files; else mc mb s/files; fi
	mc ilm import s/files < rules.json
	mc quota set s/files --size 1GiB
	mc version suspend s/files
	mc version enable s/files
	mc tag set s/files 'team=a&cost=b'
	mc anonymous set download s/files
	mc anonymous set none s/files
	mc cp rules.json s/files/
done

shows staff mc admin policy entities s --policy files
shows 'Expiration: no-expiry' mc admin user svcacct info s app
fails mc cp all.json app/files/
mc admin user svcacct edit s app --policy all.json --name writer
mc cp all.json app/files/
mc admin user svcacct disable s app
fails mc cat app/files/all.json
mc admin user svcacct enable s app
mc cat app/files/all.json
