# Prometheus rules for the metrics of expiry_metrics.py. They assume that the script runs once an hour.
groups:
  - name: secret-expiry
    rules:
      - alert: SecretExpiring
        expr: secret_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: The secret {{ $labels.secret }} expires within 14 days, or has expired.
          description: Store a new value, and set the secret's tag "expires" to the new date.

      - alert: SecretExpiryInvalid
        expr: secret_expiry_invalid == 1
        labels:
          severity: warning
        annotations:
          summary: The tag "expires" of the secret {{ $labels.secret }} is no date, so its expiry is not watched.
          description: Write a day such as 2040-01-31, or a time such as 2040-01-31T12:00:00Z.

      # The second part covers a script that has never run, a deleted file, and a node exporter that is down.
      - alert: SecretExpiryUnchecked
        expr: |
          time() - secret_expiry_last_success_timestamp_seconds > 3 * 3600
          or absent(secret_expiry_last_success_timestamp_seconds)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The expiry dates of secrets are missing, or more than three hours old.
          description: Run expiry_metrics.py by hand and read its error. If it works, check its schedule and the node exporter.
