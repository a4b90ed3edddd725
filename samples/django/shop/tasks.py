from django.core.mail import send_mail
from django.db.models import Sum
from django.tasks import task

from .models import Order


@task(queue_name="mail")
def send_receipt(order_id: int) -> None:
    order = Order.objects.get(id=order_id)
    send_mail(f"Order {order.id}", f"You paid {order.cents / 100:.2f}.", "shop@example.org", [order.email])


@task(queue_name="reports")
async def total_sales() -> dict[str, int]:
    return await Order.objects.aaggregate(cents=Sum("cents", default=0))
