from django.tasks import task

from .models import Order


@task
def read_order(order_id):
    return Order.objects.get(id=order_id).name
