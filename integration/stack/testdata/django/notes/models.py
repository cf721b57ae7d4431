from django.db import models
from django.dispatch import receiver


class Note(models.Model):
    id = models.AutoField(primary_key=True)


@receiver(models.signals.post_migrate)
def count_run(**_):
    Note.objects.create()
