# Writes Sidekiq jobs to $REDIS_URL. "some" writes jobs of each kind, "many N" writes N numbered jobs, "greet NAME" writes one
# greeting, and "iterate" writes two iterable jobs and prints their ids. The Sidekiq worker also loads this file. If the adapter
# from docs/guides/migration/sidekiq.md is loaded, new jobs are sent to RaftQueue instead.
require "sidekiq"

Sidekiq.configure_client { Sidekiq::Client.prepend RaftQueue::Client } if defined?(RaftQueue)

class Fails
  include Sidekiq::Worker
  sidekiq_retry_in { 3600 } # The default of about 15 seconds can elapse before the import on a busy machine.

  def perform = raise("no such host")
end
Again = Dead = Fails

class Greet
  include Sidekiq::Worker
  sidekiq_options queue: "greetings"

  def perform(name) = File.write(ENV.fetch("GREETED"), "#{name}\n", mode: "a")
end

# Like an iterable job of Sidekiq 8, this job keeps its cursor in Redis under its jid. The one named "failing" stops at item 7.
class Iterate
  include Sidekiq::Worker
  sidekiq_options queue: "iterations", retry: false

  def perform(name)
    (Sidekiq.redis { |redis| redis.hget("it-#{jid}", "c") } || 1).to_i.upto(9) do |item|
      Sidekiq.redis { |redis| redis.hset("it-#{jid}", "c", item) }
      raise "no such host" if name == "failing" && item == 7

      File.write(ENV.fetch("GREETED"), "#{jid}:#{item}\n", mode: "a")
    end
  end
end

def push(type, **more) = Sidekiq::Client.push("class" => type, "queue" => "sidekiq", "args" => [], **more.transform_keys(&:to_s))

case ARGV[0]
when "some"
  %w[first second third].each { |type| push(type) }
  push("later", at: Time.now.to_f + 3600)
  push("Again", queue: "sidekiq-broken", retry: 5)
  push("Dead", queue: "sidekiq-broken", retry: 0)
  Sidekiq.redis { |redis| redis.lpush("queue:sidekiq", "no job") }
when "greet"
  Greet.perform_async(ARGV[1])
when "iterate"
  puts Iterate.perform_async("failing"), Sidekiq::Client.push_bulk("class" => Iterate, "args" => [["complete"]])
when "many"
  1.upto(ARGV[1].to_i) { |i| push("many", queue: "sidekiq-many", args: [i]) }
end
