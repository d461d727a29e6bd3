# Takes a fleet's snapshot every day. "holdfast deploy" writes this file: put your changes into compose.override.yaml.
name: holdfast-snapshot
services:
  job:
    image: holdfast
    # Compose has no timers. With exit code 9 a snapshot is stored, and hourly repetitions would fill the store.
    entrypoint: [tini, -g, --, sh, -c]
    command:
      - |
        while :; do
          if [ -z "$$(find /var/lib/holdfast/last-run -mmin -1380 2>/dev/null)" ]; then
            rm -rf /var/lib/holdfast/holdfast-snapshot-*
            timeout 20h /opt/holdfast/container-start snapshots run --config /etc/holdfast-snapshot/snapshots.json
            case $$? in 0 | 9) touch /var/lib/holdfast/last-run ;; esac
          fi
          sleep 1h
        done
    restart: unless-stopped
    env_file: job.env
    environment:
      TMPDIR: /var/lib/holdfast
    volumes:
      - ./etc:/etc/holdfast-snapshot:ro
      - work:/var/lib/holdfast
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      disable: true
volumes:
  work: {}
