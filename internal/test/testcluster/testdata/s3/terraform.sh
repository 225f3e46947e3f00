#!/usr/bin/env bash
# Terraform's AWS provider creates the resources of buckets.tf, finds nothing to change, and destroys them.
set -euo pipefail
export CHECKPOINT_DISABLE=1 TF_IN_AUTOMATION=1 TF_INPUT=0 TF_CLI_ARGS=-no-color
TF_VAR_until=$(date -u -d tomorrow +%FT%TZ)
export TF_VAR_until
. "$(dirname "$0")/provider.sh"
cp "$(dirname "$0")/buckets.tf" .

terraform init -plugin-dir="$(dirname "$(command -v terraform)")/../plugins"
terraform apply -auto-approve
terraform plan -detailed-exitcode
# A second version, which force_destroy has to remove, too.
export TF_VAR_content=second
terraform apply -auto-approve
terraform plan -detailed-exitcode
terraform destroy -auto-approve
