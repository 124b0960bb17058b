# An application's key, secret and role. Nothing here knows of a second region.
data "aws_caller_identity" "current" {}

locals {
  root = "arn:aws:iam::${data.aws_caller_identity.current.account_id}:root"
}

resource "aws_iam_role" "shop" {
  name = "shop"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { AWS = local.root } }]
  })
}

resource "aws_iam_role_policy" "shop" {
  role = aws_iam_role.shop.id
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "secretsmanager:GetSecretValue", Resource = aws_secretsmanager_secret.db.arn }]
  })
}

resource "aws_kms_key" "shop" {
  description             = "shop"
  enable_key_rotation     = true
  deletion_window_in_days = 7
  tags                    = { team = "shop" }
}

resource "aws_kms_key_policy" "shop" {
  key_id = aws_kms_key.shop.id
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Sid = "Account", Effect = "Allow", Action = "kms:*", Resource = "*", Principal = { AWS = local.root } }]
  })
}

resource "aws_kms_alias" "shop" {
  name          = "alias/shop"
  target_key_id = aws_kms_key.shop.key_id
}

resource "aws_kms_grant" "shop" {
  key_id            = aws_kms_key.shop.arn
  grantee_principal = aws_iam_role.shop.arn
  operations        = ["Decrypt"]
  constraints {
    encryption_context_subset = { SecretARN = aws_secretsmanager_secret.db.arn }
  }
}

resource "aws_secretsmanager_secret" "db" {
  name                    = "shop/db"
  kms_key_id              = aws_kms_key.shop.arn
  recovery_window_in_days = 0
}

resource "aws_secretsmanager_secret_version" "db" {
  secret_id     = aws_secretsmanager_secret.db.id
  secret_string = "hunter2"
}

output "arns" {
  value = { key = aws_kms_key.shop.arn, role = aws_iam_role.shop.arn, secret = aws_secretsmanager_secret.db.arn }
}
