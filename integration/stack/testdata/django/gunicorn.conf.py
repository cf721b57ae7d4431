bind = "0.0.0.0:8080"
preload_app = True
