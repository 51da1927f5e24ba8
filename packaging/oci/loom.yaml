# A published port does not reach 127.0.0.1 inside the container.
# Any flag or variable wins over this file, and --config-file replaces it.
listen-client-urls: http://0.0.0.0:2379
