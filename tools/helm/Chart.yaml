apiVersion: v2
name: troupe
description: An application on Troupe, with services, attached gRPC servers, a gateway and a store for virtual actors
type: application
version: 0.1.0
# The chart uses native sidecars and the sleep action of lifecycle hooks.
kubeVersion: ">=1.30.0-0"
