from django.urls import path

from . import views

urlpatterns = [
    path("orders", views.place_order),
    path("reports", views.start_report),
    path("reports/<result_id>", views.report, name="report"),
]
