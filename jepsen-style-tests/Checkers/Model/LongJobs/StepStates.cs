using System.Text.Json.Nodes;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// The states of a simulated handler after each of its steps, and the patches between them. A state is a function of the lease
/// and the step, so a checker knows what a patch must produce without applying it.
/// </summary>
public static class StepStates
{
    public static string After(ulong fence, long step)
    {
        int[] steps = [.. Enumerable.Range(1, (int)step)];
        string results = string.Join(',', steps.Select(each => $"\"a/~{each}\":{fence}"));
        string keys = string.Join(',', steps.Select(each => $"\"k{each}\""));
        return $$$"""{"steps":{{{{results}}}},"contains":{"c":[{{{keys}}}]},"attempts":{"{{{step}}}":1}}""";
    }

    /// <summary>Returns the patch from the previous state. It fits any step's state, so only its base protects it.</summary>
    public static ModelPatch PatchOf(ulong fence, long step, bool progressed) =>
        new(
            $$"""[{"op":"add","path":"/steps/a~1~0{{step}}","value":{{fence}}},"""
                + $$"""{"op":"add","path":"/contains/c/-","value":"k{{step}}"},"""
                + $$$"""{"op":"remove","path":"/attempts"},{"op":"add","path":"/attempts","value":{"{{{step}}}":1}}]""",
            step - 1,
            step,
            progressed
        );

    /// <summary>Returns the patch from the leased state, which may be that of any step of any lease.</summary>
    public static ModelPatch FirstPatchOf(ulong fence, long step, bool progressed)
    {
        IEnumerable<string> additions = JsonNode
            .Parse(After(fence, step))!
            .AsObject()
            .Select(section => $$"""{"op":"add","path":"/{{section.Key}}","value":{{section.Value!.ToJsonString()}}}""");
        return new($"[{string.Join(',', additions)}]", BaseSequence: null, step, progressed);
    }

    public static bool IsOfStep(string? state) => state?.StartsWith("""{"steps":""", StringComparison.Ordinal) == true;
}
