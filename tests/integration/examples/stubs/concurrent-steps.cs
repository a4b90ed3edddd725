// After the order, only the other supplier responds, so a repeated race would have another winner.
public static class Suppliers
{
    private static string _responding = "south";

    public static Task<string> AskAsync(string name, string item) =>
        name == _responding ? Task.FromResult(name) : new TaskCompletionSource<string>().Task;

    public static Task OrderAsync(string name, string item)
    {
        _responding = "north";
        return Console.Out.WriteLineAsync($"Ordered from {name}"); // => Ordered from south
    }
}
