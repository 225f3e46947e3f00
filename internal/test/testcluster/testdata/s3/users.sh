#!/usr/bin/env bash
# Terraform's AWS provider manages the users of users.tf. mc is told what to use instead of its admin commands.
set -euo pipefail
export MC_HOST_weed=${AWS_ENDPOINT_URL/:\/\//://$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY@} MC_UPDATE=off
(mc admin config get weed region 2>&1 || true) | grep 'aws iam'

export CHECKPOINT_DISABLE=1 TF_IN_AUTOMATION=1 TF_INPUT=0 TF_CLI_ARGS=-no-color
. "$(dirname "$0")/provider.sh"
cp "$(dirname "$0")/users.tf" .
terraform init -plugin-dir="$(dirname "$(command -v terraform)")/../plugins"
terraform apply -auto-approve
export TF_VAR_action=s3:PutObject
terraform apply -auto-approve
terraform plan -detailed-exitcode
terraform destroy -auto-approve
