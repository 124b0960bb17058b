apiVersion: v2
name: redoubt
description: A multi-region replicated secret server that speaks the AWS Secrets Manager API
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.27.0-0"
keywords: [secrets, secretsmanager, kms, replication]
