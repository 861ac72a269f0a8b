apiVersion: v2
name: ottla
description: A cluster of Ottla, a Kafka-compatible broker
# Both versions are that of Cargo.toml; tests/kubernetes compares them with the binary's.
version: 0.42.0
appVersion: 0.42.0
# A node's id comes from the label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
