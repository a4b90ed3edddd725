# A queue with a dead letter queue, a FIFO queue and tags. The endpoint comes from AWS_ENDPOINT_URL_SQS.
terraform {
  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = "6.46.0"
    }
  }
}

provider "aws" {
  region                      = "eu-west-1"
  access_key                  = "any"
  secret_key                  = "any"
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
}

resource "aws_sqs_queue" "dead" {
  name                      = "orders-dead"
  message_retention_seconds = 1209600
}

resource "aws_sqs_queue" "orders" {
  name                       = "orders"
  visibility_timeout_seconds = 600
  receive_wait_time_seconds  = 20
  tags                       = { team = "shop", stage = "test" }

  # The ARN has another region and account than the ones that RaftQueue reports, and must be read back unchanged.
  redrive_policy = jsonencode({
    deadLetterTargetArn = "arn:aws:sqs:eu-west-1:123456789012:${aws_sqs_queue.dead.name}"
    maxReceiveCount     = 4
  })
}

resource "aws_sqs_queue" "payments" {
  name                        = "payments.fifo"
  fifo_queue                  = true
  content_based_deduplication = true
  tags                        = { team = "billing" }
}
