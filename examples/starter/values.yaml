# The values for Troupe's Helm chart. To list all values, run: helm show values /usr/share/troupe/helm
defaults:
  image:
    repository: "starter"  # put your registry in front
    tag: v1

services:
  greeter:
    command: [greeter]
    replicas: 3

gateway:
  options:
    gateway.expose: [starter.Greeter.*]
