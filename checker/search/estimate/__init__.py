"""Estimates the time and memory of a long search, from searches with fewer sends (README.md)."""

from .forecast import Forecast

__all__ = ["Forecast"]
