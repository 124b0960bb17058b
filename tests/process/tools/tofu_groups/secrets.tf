# Three secrets of a failover group: with no replica blocks, with some, and with all.
resource "aws_secretsmanager_secret" "none" {
  name                    = "app/none"
  recovery_window_in_days = 0
}

resource "aws_secretsmanager_secret" "some" {
  name                    = "app/some"
  recovery_window_in_days = 0
  replica {
    region = "us-west-2"
  }
}

resource "aws_secretsmanager_secret" "all" {
  name                    = "app/all"
  recovery_window_in_days = 0
  replica {
    region = "us-west-2"
  }
  replica {
    region = "eu-west-1"
  }
}

resource "aws_secretsmanager_secret_version" "none" {
  secret_id     = aws_secretsmanager_secret.none.id
  secret_string = "none"
}

resource "aws_secretsmanager_secret_version" "some" {
  secret_id     = aws_secretsmanager_secret.some.id
  secret_string = "some"
}

resource "aws_secretsmanager_secret_version" "all" {
  secret_id     = aws_secretsmanager_secret.all.id
  secret_string = "all"
}
