"""The project of test_django.py."""
