"""The dashboard and the alerts under real faults, on a real Prometheus."""
