from django.db import transaction
from django.forms import modelform_factory
from django.http import Http404, JsonResponse
from django.tasks import TaskResultStatus
from django.tasks.exceptions import TaskResultDoesNotExist, TaskResultMismatch
from django.urls import reverse
from django.views.decorators.http import require_GET, require_POST

from raftqueue.django import enqueue_in_transaction

from .models import Order
from .tasks import send_receipt, total_sales

OrderForm = modelform_factory(Order, fields=["email", "cents"])


@require_POST
def place_order(request):
    form = OrderForm(request.POST)
    if not form.is_valid():
        return JsonResponse(form.errors, status=400)
    with transaction.atomic():  # The task exists if and only if the order does.
        order = form.save()
        enqueue_in_transaction(send_receipt, order.id)
    return JsonResponse({"id": order.id}, status=201)


@require_POST
def start_report(request):
    url = reverse("report", args=[total_sales.enqueue().id])
    return JsonResponse({"url": url}, status=202, headers={"Location": url})


@require_GET
def report(request, result_id):
    try:
        result = total_sales.get_result(result_id)
    except (TaskResultDoesNotExist, TaskResultMismatch) as error:
        raise Http404 from error
    sales = result.return_value if result.status == TaskResultStatus.SUCCESSFUL else None
    return JsonResponse({"status": result.status, "sales": sales})
