"""The parts of a request that need cluster version 11. Earlier releases ignore the fields that they do not know."""

from __future__ import annotations

from typing import Any

_PACKAGE = "rustfs.metadata.v1."
_FEATURES = {
    "AcknowledgeReleasedBodiesRequest": "released bodies",
    "CompleteMultipartUploadRequest.lease": "leases",
    "Conditions.if_revision": "if_revision",
    "CreateMultipartUploadRequest.modified_ms": "modification times",
    "GetLeaseRequest": "leases",
    "GrantLeaseRequest": "leases",
    "KeepAliveRequest": "leases",
    "ListObjectsRequest.with_bodies": "with_bodies",
    "ListReleasedBodiesRequest": "released bodies",
    "ObjectToPut.lease": "leases",
    "ObjectToPut.modified_ms": "modification times",
    "Operation.get": "reads in transactions",
    "RevokeLeaseRequest": "leases",
    "SetObjectTagsRequest.conditions": "conditions on set_object_tags",
    "UploadPartRequest.Target.external": "external parts",
    "WatchRequest.with_bodies": "with_bodies",
}


def new_feature(message: Any) -> str | None:
    """The name of one such feature that the message uses."""
    name = message.DESCRIPTOR.full_name.removeprefix(_PACKAGE)
    for field, value in message.ListFields():
        if feature := _FEATURES.get(f"{name}.{field.name}"):
            return feature
        for child in value if field.name == "operations" else [value]:
            if hasattr(child, "ListFields") and (feature := new_feature(child)):
                return feature
    return _FEATURES.get(name)
