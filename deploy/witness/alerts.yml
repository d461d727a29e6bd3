# Prometheus rules for a witness or a cosigner. Scrape its "metrics" in a job named holdfast-witness (docs/operate/witness.md).
groups:
  - name: holdfast-witness
    rules:
      - alert: HoldfastWitnessDown
        expr: up{job="holdfast-witness"} == 0 or absent(up{job="holdfast-witness"})
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: The witness does not answer. Without it, registrations can stop within 14 days.
          description: Read "journalctl -u holdfast-witness", and start it again.
      - alert: HoldfastWitnessTokenDown
        expr: holdfast_token_up{job="holdfast-witness"} == 0
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: The witness's token does not answer, so it cosigns nothing.
          description: Check the HSM and the way to it.
      - alert: HoldfastWitnessCertificateEnds
        expr: holdfast_witness_certificate_ends_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: ticket
        annotations:
          summary: The witness's TLS certificate ends within 14 days.
          description: Renew tls.pem. With ACME, read "journalctl -u holdfast-witness-certificate".
      # Only the witness that keeps the log reports the next two.
      - alert: HoldfastLogCosignerSilent
        expr: time() - holdfast_log_cosigned_timestamp_seconds > 2 * 86400 and on (instance) holdfast_log_entries > 0
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.cosigner }} has not cosigned the newest entry in the last two days."
          description: Read why in "journalctl -u holdfast-witness", and tell whoever runs that key.
      - alert: HoldfastLogEntryRefused
        expr: holdfast_log_entries_refused > (holdfast_log_entries_refused offset 1h or holdfast_log_entries_refused * 0)
        labels:
          severity: ticket
        annotations:
          summary: "The witness refused an entry, at the item {{ $labels.item }} of its policy."
          description: Ask the operator whether the entry was theirs.
