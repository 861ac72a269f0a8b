"""The exception of this package."""


class OttlaError(Exception):
    """A cluster did not start, or it refused a fault. The message has the broker's reason."""
