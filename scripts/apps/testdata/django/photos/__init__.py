"""A site whose admin uploads photos."""
