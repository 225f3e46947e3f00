variable "action" { default = "s3:GetObject" }

data "aws_iam_policy_document" "work" {
  statement {
    actions   = [var.action, "s3:ListBucket"]
    resources = ["arn:aws:s3:::tf-work", "arn:aws:s3:::tf-work/*"]
  }
}

resource "aws_iam_user" "app" {
  name          = "tf-app"
  path          = "/apps/"
  force_destroy = true
  tags          = { may = var.action }
}

resource "aws_iam_access_key" "app" {
  user   = aws_iam_user.app.name
  status = var.action == "s3:GetObject" ? "Active" : "Inactive"
}

resource "aws_iam_group" "team" {
  name = "tf-team"
}

resource "aws_iam_user_group_membership" "app" {
  user   = aws_iam_user.app.name
  groups = [aws_iam_group.team.name]
}

resource "aws_iam_policy" "work" {
  name        = "tf-work"
  path        = "/apps/"
  description = "For the team"
  policy      = data.aws_iam_policy_document.work.json
  tags        = { team = "a" }
}

resource "aws_iam_group_policy_attachment" "work" {
  group      = aws_iam_group.team.name
  policy_arn = aws_iam_policy.work.arn
}

resource "aws_iam_user_policy_attachment" "read" {
  user       = aws_iam_user.app.name
  policy_arn = "arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess"
}

resource "aws_iam_user_policy" "own" {
  user   = aws_iam_user.app.name
  policy = data.aws_iam_policy_document.work.json
}

resource "aws_iam_group_policy" "own" {
  name   = "own"
  group  = aws_iam_group.team.name
  policy = data.aws_iam_policy_document.work.json
}
