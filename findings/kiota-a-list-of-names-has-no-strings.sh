#!/usr/bin/env bash
# If one alternative of a oneOf is an array whose items refer to a string schema, Kiota 1.38.0 generates a list of an empty
# class for that alternative. The client compiles, but cannot send a single string. Outside a oneOf, the same array becomes a
# list of strings. This affects APIs that name their string types, such as ids, and accept a list in two forms.
#
# Do: write the string's schema inline in the alternative. Pull request 8231 of microsoft/kiota concerns such members.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
export KIOTA_OFFLINE_ENABLED=true KIOTA_CLI_TELEMETRY_OPTOUT=true
dotnet tool install Microsoft.OpenApi.Kiota --version 1.38.0 --tool-path tools >/dev/null
cat >api.yaml <<'YAML'
openapi: 3.1.0
info: { title: Example, version: v1 }
servers: [{ url: "http://127.0.0.1" }]
paths:
  /orders:
    post:
      requestBody: { content: { application/json: { schema: { $ref: "#/components/schemas/Order" } } } }
      responses: { "204": { description: Accepted } }
components:
  schemas:
    Name: { type: string }
    Order:
      type: object
      properties:
        plain: { type: array, items: { $ref: "#/components/schemas/Name" } }
        referenced: { oneOf: [{ type: boolean }, { type: array, items: { $ref: "#/components/schemas/Name" } }] }
        inline: { oneOf: [{ type: boolean }, { type: array, items: { type: string } }] }
YAML
tools/kiota generate -l CSharp -d api.yaml -o client >/dev/null
seen="$(grep -oE 'class Order\w*|List<.*>\?' client/Models/Order.cs | xargs)"
echo "Kiota 1.38.0: $seen"
alternatives="class Order_inline List<string>? class Order_referenced List<global::ApiSdk.Models.Name>?"
[ "$seen" = "class Order List<string>? $alternatives" ]
[ "$(grep 'get; set;' client/Models/Name.cs | grep -vc AdditionalData)" = 0 ]
