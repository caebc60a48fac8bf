"""Sells each seat once. As a script, it creates the table."""

import os

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection, models
from django.http import HttpRequest, JsonResponse
from django.urls import path

settings.configure(
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="not-a-secret",
    USE_I18N=False,
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": "postgres",
            "USER": "postgres",
            "HOST": os.environ["DB_HOST"],
            "PORT": os.environ["DB_PORT"],
            "CONN_MAX_AGE": 60,
            # They do not work with a pool of transactions.
            "DISABLE_SERVER_SIDE_CURSORS": True,
            "OPTIONS": {
                "connect_timeout": 2,
                "keepalives_idle": 2,
                "keepalives_interval": 1,
                "tcp_user_timeout": 5000,
            },
        }
    },
)
application = get_wsgi_application()


class Ticket(models.Model):  # type: ignore[misc]
    seat = models.BigIntegerField(primary_key=True)
    customer = models.BigIntegerField()

    class Meta:
        app_label = "office"


def book(_: HttpRequest, seat: int, customer: int) -> JsonResponse:
    ticket, _ = Ticket.objects.get_or_create(seat=seat, defaults={"customer": customer})
    return JsonResponse({"holder": ticket.customer})


def tickets(_: HttpRequest) -> JsonResponse:
    return JsonResponse(dict(Ticket.objects.values_list("seat", "customer")))


def health(_: HttpRequest) -> JsonResponse:
    return JsonResponse({"has_tickets": Ticket.objects.exists()})


urlpatterns = [
    path("seats/<int:seat>/<int:customer>", book),
    path("tickets", tickets),
    path("health", health),
]

if __name__ == "__main__":
    with connection.schema_editor() as editor:
        editor.create_model(Ticket)
