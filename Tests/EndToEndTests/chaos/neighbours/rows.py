"""All rows. Each module adds its own when it is imported."""

from . import console_rows, grpc_rows, iam_rows, s3_rows
from .table import ROWS

__all__ = ["ROWS", "console_rows", "grpc_rows", "iam_rows", "s3_rows"]
