# All settings: /usr/share/doc/rustfs-metadata/docs/reference/configuration.md. Examples: /usr/share/doc/rustfs-metadata/ops/examples.
# The keys of the root account are in /etc/rustfs-metadata/credentials.
# After a change: systemctl restart rustfs-metadata
data_dir: /var/lib/rustfs-metadata

s3:
  # Use "0.0.0.0:9000" to accept connections from other machines, and configure tls if you do.
  address: "127.0.0.1:9000"

# tls:
#   certificate_file: /etc/rustfs-metadata/server.crt
#   private_key_file: /etc/rustfs-metadata/server.key

# One line for each request. Install logrotate to rotate the file.
# log:
#   access:
#     target: /var/log/rustfs-metadata/access.log

admin:
  address: "127.0.0.1:9100"
  token_file: /etc/rustfs-metadata/admin-token
  # For Prometheus. It allows only reading the metrics and the status.
  metrics_token_file: /etc/rustfs-metadata/metrics-token

grpc:
  address: "127.0.0.1:9200"
