public static class Catalog
{
    public static Task<int> CountRowsAsync(string file) => Task.FromResult(500);

    public static Task ImportRowAsync(string file, int row) => Task.CompletedTask;
}
