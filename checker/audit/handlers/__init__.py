"""Check the order of handlers: per process, or per key across the replicas of a consumer."""
