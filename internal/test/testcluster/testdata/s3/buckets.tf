variable "until" {}
variable "content" { default = "first" }

resource "aws_s3_bucket" "history" {
  bucket        = "tf-history"
  force_destroy = true
  tags          = { team = "a", (var.content) = "b" }
}

resource "aws_s3_bucket_versioning" "history" {
  bucket = aws_s3_bucket.history.id
  versioning_configuration {
    status = "Enabled"
  }
}

resource "aws_s3_bucket_lifecycle_configuration" "history" {
  bucket = aws_s3_bucket_versioning.history.bucket
  rule {
    id     = "everything"
    status = "Enabled"
    filter {}
    abort_incomplete_multipart_upload { days_after_initiation = 7 }
    expiration { expired_object_delete_marker = true }
    noncurrent_version_expiration {
      noncurrent_days           = 3000
      newer_noncurrent_versions = 3
    }
  }
  rule {
    id     = "prefix"
    status = "Enabled"
    filter { prefix = "logs/" }
    expiration { days = 3000 }
  }
  rule {
    id     = "prefix without a filter"
    status = "Disabled"
    prefix = "old/"
    expiration { days = 1 }
  }
  rule {
    id     = "tag"
    status = "Enabled"
    filter {
      tag {
        key   = "kind"
        value = "debug"
      }
    }
    expiration { date = "2099-01-01T00:00:00Z" }
  }
  rule {
    id     = "larger"
    status = "Enabled"
    filter { object_size_greater_than = 1000000 }
    expiration { days = 4000 }
  }
  rule {
    id     = "smaller"
    status = "Disabled"
    filter { object_size_less_than = 100 }
    expiration { days = 1 }
  }
  rule {
    id     = "all conditions"
    status = "Enabled"
    filter {
      and {
        prefix                   = "tmp/"
        tags                     = { kind = "debug", team = "a" }
        object_size_greater_than = 10
        object_size_less_than    = 1000
      }
    }
    expiration { days = 1 }
  }
  rule {
    id     = "two tags"
    status = "Enabled"
    filter {
      and {
        tags = { kind = "trace", team = "b" }
      }
    }
    expiration { days = 1 }
  }
}

resource "aws_s3_bucket_server_side_encryption_configuration" "vault" {
  bucket = aws_s3_bucket.vault.id
  rule {
    bucket_key_enabled       = true
    blocked_encryption_types = ["SSE-C"]
    apply_server_side_encryption_by_default { sse_algorithm = "AES256" }
  }
}

resource "aws_s3_bucket" "vault" {
  bucket              = "tf-vault"
  object_lock_enabled = true
  force_destroy       = true
}

resource "aws_s3_bucket_object_lock_configuration" "vault" {
  bucket = aws_s3_bucket.vault.id
  rule {
    default_retention {
      mode = "GOVERNANCE"
      days = 1
    }
  }
}

resource "aws_s3_object" "plain" {
  bucket  = aws_s3_bucket_versioning.history.bucket
  key     = "logs/a"
  content = var.content
  tags    = { team = "a" }
}

resource "aws_s3_object" "locked" {
  bucket                        = aws_s3_bucket_object_lock_configuration.vault.bucket
  key                           = "a"
  content                       = var.content
  object_lock_mode              = "GOVERNANCE"
  object_lock_retain_until_date = var.until
  object_lock_legal_hold_status = "ON"
  force_destroy                 = true
}

resource "aws_s3_bucket_notification" "history" {
  bucket = aws_s3_bucket.history.id
  queue {
    queue_arn     = "arn:aws:sqs:::primary"
    events        = ["s3:ObjectCreated:*"]
    filter_suffix = ".jpg"
  }
  lambda_function {
    lambda_function_arn = "arn:aws:lambda:us-east-1:123456789012:function:primary"
    events              = ["s3:ObjectRemoved:*"]
    filter_prefix       = "photos/"
  }
}

resource "aws_s3_bucket_server_side_encryption_configuration" "history" {
  bucket = aws_s3_bucket.history.id
  rule {
    blocked_encryption_types = ["NONE"]
    apply_server_side_encryption_by_default { sse_algorithm = "AES256" }
  }
}

resource "aws_s3_object" "encrypted" {
  bucket                        = aws_s3_bucket_object_lock_configuration.vault.bucket
  key                           = "encrypted"
  content                       = var.content
  kms_key_id                    = "arn:aws:kms:us-east-1:000000000000:key/default"
  bucket_key_enabled            = true
  object_lock_legal_hold_status = "OFF"
  force_destroy                 = true
  lifecycle { ignore_changes = [object_lock_mode, object_lock_retain_until_date] } # the bucket's default
}

resource "aws_s3_bucket_website_configuration" "history" {
  bucket = aws_s3_bucket.history.id
  index_document { suffix = "index.html" }
  error_document { key = "404.html" }
  routing_rule {
    condition { key_prefix_equals = "docs/" }
    redirect { replace_key_prefix_with = "manual/" }
  }
  routing_rule {
    condition { http_error_code_returned_equals = "404" }
    redirect {
      host_name          = "example.com"
      protocol           = "https"
      http_redirect_code = "302"
      replace_key_with   = "missing.html"
    }
  }
}

resource "aws_s3_bucket_website_configuration" "vault" {
  bucket = aws_s3_bucket_object_lock_configuration.vault.bucket
  redirect_all_requests_to { host_name = "example.com" }
}
