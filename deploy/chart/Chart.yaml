apiVersion: v2
name: fivenines
description: Monitors services from several zones, reports their availability, and pages when they fail.
type: application
version: 0.7.0
appVersion: "0.7.0"
