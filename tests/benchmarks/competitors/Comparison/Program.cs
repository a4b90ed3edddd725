using RaftQueue.Competitors;

// compare.sh runs this program once per competitor, and then once to print the table:
//   measure PEER ADDRESS NAME RAFTQUEUE ROUNDS SECONDS RESULTS    appends to the file RESULTS
//   table RESULTS
switch (args)
{
    case ["measure", var peer, var address, var name, var servers, var rounds, var seconds, var results]:
        await Comparison.MeasureAsync(
            peer,
            address,
            name,
            servers,
            int.Parse(rounds),
            TimeSpan.FromSeconds(int.Parse(seconds)),
            results
        );
        return 0;
    case ["table", var results]:
        Comparison.Print(results);
        return 0;
    default:
        Console.Error.WriteLine("usage: compare.sh");
        return 2;
}
