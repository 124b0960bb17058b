# AWS's recipe for disaster recovery: a multi-Region key with a replica key, one alias in both regions, and a replicated secret.
provider "aws" {
  alias  = "west"
  region = "us-west-2"
}

resource "aws_kms_key" "east" {
  description             = "primary"
  multi_region            = true
  enable_key_rotation     = true
  deletion_window_in_days = 7
  tags                    = { site = "east" }
}

resource "aws_kms_replica_key" "west" {
  provider                = aws.west
  description             = "replica"
  primary_key_arn         = aws_kms_key.east.arn
  deletion_window_in_days = 7
  tags                    = { site = "west" }
}

resource "aws_kms_alias" "east" {
  name          = "alias/shop"
  target_key_id = aws_kms_key.east.key_id
}

resource "aws_kms_alias" "west" {
  provider      = aws.west
  name          = "alias/shop"
  target_key_id = aws_kms_replica_key.west.key_id
}

resource "aws_secretsmanager_secret" "db" {
  name                    = "shop/db"
  kms_key_id              = aws_kms_key.east.arn
  recovery_window_in_days = 0
  replica {
    region     = "us-west-2"
    kms_key_id = aws_kms_replica_key.west.arn
  }
}

resource "aws_secretsmanager_secret_version" "db" {
  secret_id     = aws_secretsmanager_secret.db.id
  secret_string = "hunter2"
}
