"""Temporary clusters of Ottla, a Kafka-compatible broker, for the tests of applications."""

from ottla._cluster import Cluster, Options
from ottla._errors import OttlaError
from ottla._faults import Fault, Faults, Requests

__all__ = ["Cluster", "Fault", "Faults", "Options", "OttlaError", "Requests"]
