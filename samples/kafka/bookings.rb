# Does the work of bookings.sql with Active Record, in the tables that it uses. docs/use-cases.md has the commands.
require "active_record"
require "json"

ActiveRecord::Base.establish_connection(ENV.fetch("RAFTQUEUE_DATABASE"))

class OutboxMessage < ActiveRecord::Base
  self.table_name = "raftqueue_outbox"
end

class Account < ActiveRecord::Base
  def book(amount)
    with_lock do
      update!(balance: balance + amount)
      OutboxMessage.insert!({ queue: "bookings", job: { group: name, payload: { amount: amount } }.to_json })
    end
  end
end

account = Account.create_with(balance: 0).find_or_create_by!(name: "grace")
account.book(50)
Account.transaction do
  account.book(-999)
  raise ActiveRecord::Rollback
end
account.reload.book(-20)
