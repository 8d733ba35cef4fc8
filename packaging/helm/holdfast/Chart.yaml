apiVersion: v2
name: holdfast
description: A Holdfast cluster for service discovery, locks and configuration
type: application
# Both versions are the project's version. tests/kubernetes/values_test.py compares them with the programs.
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.27.0-0"
