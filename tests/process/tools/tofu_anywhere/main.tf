variable "authority" {}

variable "changed" {
  type = bool
}

resource "aws_iam_role" "app" {
  name = "app"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { Service = "rolesanywhere.amazonaws.com" }
      Action    = ["sts:AssumeRole", "sts:TagSession", "sts:SetSourceIdentity"]
    }]
  })
}

resource "aws_rolesanywhere_trust_anchor" "ca" {
  name    = var.changed ? "renamed" : "ca"
  enabled = !var.changed
  tags    = { team = "a" }
  source {
    source_type = "CERTIFICATE_BUNDLE"
    source_data {
      x509_certificate_data = var.authority
    }
  }
}

resource "aws_rolesanywhere_profile" "app" {
  name             = "app"
  enabled          = !var.changed
  role_arns        = [aws_iam_role.app.arn]
  duration_seconds = var.changed ? 900 : 3600
  tags             = var.changed ? { stage = "two" } : { first = "one" }
  session_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "secretsmanager:GetSecretValue", Resource = "*" }]
  })
}
