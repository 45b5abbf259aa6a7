# Scrapes every part of one region. The collector shows its results only to a reader with a token:
# put collector.read_token_file (of `fivenines up`: .fivenines/secrets/collector_token) where credentials_file says.
global:
  scrape_interval: 5s
  scrape_timeout: 5s
scrape_configs:
- job_name: router
  honor_labels: true
  static_configs:
  - targets:
    - 127.0.1.1:8000
    labels:
      region: local
      component: az1-router-1
      zone: az1
  - targets:
    - 127.0.1.2:8000
    labels:
      region: local
      component: az1-router-2
      zone: az1
  - targets:
    - 127.0.2.1:8000
    labels:
      region: local
      component: az2-router-1
      zone: az2
  - targets:
    - 127.0.2.2:8000
    labels:
      region: local
      component: az2-router-2
      zone: az2
  - targets:
    - 127.0.3.1:8000
    labels:
      region: local
      component: az3-router-1
      zone: az3
  - targets:
    - 127.0.3.2:8000
    labels:
      region: local
      component: az3-router-2
      zone: az3
- job_name: node
  honor_labels: true
  static_configs:
  - targets:
    - 127.0.1.11:9100
    labels:
      region: local
      component: az1-node-1
      zone: az1
  - targets:
    - 127.0.1.12:9100
    labels:
      region: local
      component: az1-node-2
      zone: az1
  - targets:
    - 127.0.1.13:9100
    labels:
      region: local
      component: az1-node-3
      zone: az1
  - targets:
    - 127.0.2.11:9100
    labels:
      region: local
      component: az2-node-1
      zone: az2
  - targets:
    - 127.0.2.12:9100
    labels:
      region: local
      component: az2-node-2
      zone: az2
  - targets:
    - 127.0.2.13:9100
    labels:
      region: local
      component: az2-node-3
      zone: az2
  - targets:
    - 127.0.3.11:9100
    labels:
      region: local
      component: az3-node-1
      zone: az3
  - targets:
    - 127.0.3.12:9100
    labels:
      region: local
      component: az3-node-2
      zone: az3
  - targets:
    - 127.0.3.13:9100
    labels:
      region: local
      component: az3-node-3
      zone: az3
- job_name: canary
  honor_labels: true
  static_configs:
  - targets:
    - 127.0.0.1:8091
    labels:
      region: local
      component: az1-canary-1
      zone: az1
  - targets:
    - 127.0.0.1:8092
    labels:
      region: local
      component: az2-canary-1
      zone: az2
  - targets:
    - 127.0.0.1:8093
    labels:
      region: local
      component: az3-canary-1
      zone: az3
- job_name: collector
  honor_labels: true
  authorization:
    credentials_file: fivenines_token
  static_configs:
  - targets:
    - 127.0.0.1:8081
    labels:
      region: local
      component: collector
- job_name: cfa
  honor_labels: true
  static_configs:
  - targets:
    - 127.0.0.1:8082
    labels:
      region: local
      component: cfa
- job_name: console
  honor_labels: true
  static_configs:
  - targets:
    - 127.0.0.1:8080
    labels:
      region: local
      component: console
