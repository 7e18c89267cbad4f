"""The tests append the lines of the guide."""

SECRET_KEY = "for tests"
INSTALLED_APPS = ["grapevine"]
ALLOWED_HOSTS = ["127.0.0.1"]
ROOT_URLCONF = "shop.asgi"
LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "loggers": {"grapevine": {"handlers": ["console"]}},
}
