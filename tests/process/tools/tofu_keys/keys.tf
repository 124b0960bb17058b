variable "changed" {
  default = false
}

resource "aws_kms_key" "primary" {
  multi_region            = true
  enable_key_rotation     = true
  deletion_window_in_days = 7
}

resource "aws_kms_replica_key" "replica" {
  region                  = "us-west-2"
  primary_key_arn         = aws_kms_key.primary.arn
  description             = var.changed ? "changed" : "replica"
  enabled                 = !var.changed
  deletion_window_in_days = 7
  tags                    = { team = var.changed ? "red" : "blue" }
}

output "replica" {
  value = aws_kms_replica_key.replica
}
