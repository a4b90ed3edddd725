# Does the work of work.py as an HTTP endpoint, to which `raftqueue work --url` posts the bookings. It uses OTP's web server
# and the JSON library jiffy. docs/use-cases.md has the commands.
defmodule Ledger do
  require Record
  Record.defrecordp(:request, :mod, Record.extract(:mod, from_lib: "inets/include/httpd.hrl"))

  def book(%{"account" => "ada", "number" => 2}, 1), do: {500, "The ledger is unavailable."}

  def book(%{"account" => account, "number" => number}, attempt) do
    IO.puts("#{account} #{number}: booked in attempt #{attempt}")
    {200, "booked"}
  end

  # The web server's callback is named "do", which is a reserved word in Elixir.
  def unquote(:do)(request(parsed_header: headers, entity_body: body)) do
    {_, attempt} = List.keyfind(headers, ~c"raftqueue-attempt", 0)
    {status, text} = book(:jiffy.decode(body, [:return_maps]), List.to_integer(attempt))
    head = [code: status, content_type: ~c"text/plain", content_length: ~c"#{byte_size(text)}"]
    {:proceed, [response: {:response, head, [text]}]}
  end
end

[port] = System.argv()
{:ok, _} = Application.ensure_all_started(:inets)

{:ok, _} =
  :inets.start(:httpd,
    bind_address: {127, 0, 0, 1},
    port: String.to_integer(port),
    server_name: ~c"ledger",
    server_root: ~c".",
    document_root: ~c".",
    modules: [Ledger]
  )

Process.sleep(:infinity)
