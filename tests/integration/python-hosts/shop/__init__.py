"""A Django site whose pages call every kind of producer operation."""
