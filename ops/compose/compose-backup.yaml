# A daily backup of the nodes in compose.yaml: docs/reference/backup.md#compose. script/package fills in the version.
services:
  backup:
    image: localhost/rustfs-metadata:@VERSION@
    # The shell handles a signal only while it is in `wait`.
    command:
      - sh
      - -c
      - |
        trap 'kill $$!; wait; exit 0' TERM INT
        retry=10
        while :; do
          rustfs-admin metadata snapshot create --self-contained --to "$$RUSTFS_BACKUP_TO" &
          # After exit code 3, an incomplete backup was written. Another attempt would only add one more.
          if wait $$! || [ $$? = 3 ]; then pause=86400 retry=10; else pause=$$retry retry=$$((retry < 900 ? retry * 2 : 1800)); fi
          sleep $$pause &
          wait $$!
        done
    env_file: [backup.env]
    environment:
      RUSTFS_ADMIN_ENDPOINT: http://node1:9100,http://node2:9100,http://node3:9100
      RUSTFS_ADMIN_TOKEN: ${RUSTFS_ADMIN_TOKEN:?set it in .env}
      # The parts of a very large backup are buffered here.
      TMPDIR: /data
    volumes: ["backup:/data"]
    restart: unless-stopped
    logging:
      driver: json-file
      options: {max-size: 10m, max-file: "3"}
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
    # The image's check looks for a server.
    healthcheck:
      test: [CMD, test, -w, /data]

volumes:
  backup:
