using Microsoft.EntityFrameworkCore;

namespace RaftQueue.Orders;

internal class ShopContext(string connection) : DbContext
{
    protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseNpgsql(connection);

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.AddRaftQueueOutbox();
        modelBuilder.Entity<StoredOrder>(order =>
        {
            order.ToTable("orders").HasKey(row => row.Number);
            order.Property(row => row.Number).HasColumnName("number").ValueGeneratedNever();
            order.Property(row => row.Queue).HasColumnName("queue");
        });
    }
}
