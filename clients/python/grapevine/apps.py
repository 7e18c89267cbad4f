"""With "grapevine" in INSTALLED_APPS, Django's system check covers the channel layer.

Channels makes a layer for its first consumer, so a wrong one would not fail a start by itself.
"""

from django.apps import AppConfig  # type: ignore[import]
from django.conf import settings  # type: ignore[import]
from django.core import checks  # type: ignore[import]
from django.utils.module_loading import import_string  # type: ignore[import]

_BACKEND = "grapevine.adapters.channels.ChannelLayer"


class GrapevineConfig(AppConfig):  # type: ignore[misc]
    name = "grapevine"

    def ready(self) -> None:
        checks.register(_check_layers)


def _check_layers(**_: object) -> list[checks.Error]:
    errors = []
    for alias, layer in getattr(settings, "CHANNEL_LAYERS", {}).items():
        if layer.get("BACKEND") != _BACKEND:
            continue
        try:
            import_string(_BACKEND)(**layer.get("CONFIG", {}))  # It does not connect.
        except (TypeError, ValueError) as error:
            place = f"CHANNEL_LAYERS[{alias!r}]"
            errors.append(checks.Error(str(error), obj=place, id="grapevine.E001"))
    return errors
