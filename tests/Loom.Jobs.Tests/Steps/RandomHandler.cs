namespace Loom.Jobs.Tests.Steps;

/// <summary>A part of a handler that a seed has drawn.</summary>
/// <param name="Kind">step, flaky, fails, sleep, signal, timeout, child, row or fork.</param>
/// <param name="Name">Unique in the whole handler.</param>
/// <param name="Job">The id of the job that runs it.</param>
/// <param name="Parts">Of a child or a row, in order. Of a fork, side by side.</param>
/// <param name="IsSpecial">A step has an undo, or a child may fail.</param>
internal sealed record RandomHandler(string Kind, string Name, string Job, RandomHandler[] Parts, bool IsSpecial)
{
    private static readonly string[] Leaves = ["step", "step", "step", "step", "flaky", "sleep", "signal", "timeout"];
    private static readonly string[] Inner = ["child", "child", "row", "fork", "fork"];

    public IEnumerable<RandomHandler> All => Parts.SelectMany(part => part.All).Prepend(this);

    public bool IsStep => Kind is "step" or "flaky";

    public static RandomHandler Draw(Random random)
    {
        int count = 0;
        RandomHandler Part(string? kind, string job, int depth)
        {
            kind ??=
                random.Next(25) == 0 ? "fails"
                : depth < 3 && random.Next(5) < 2 ? Inner[random.Next(Inner.Length)]
                : Leaves[random.Next(Leaves.Length)];
            string name = $"{kind}{count++}";
            string inner = kind == "child" ? $"{job}/:{name}" : job;
            int parts = Inner.Contains(kind) ? random.Next(2, 4) : 0;
            return new(
                kind,
                name,
                job,
                [.. Enumerable.Range(0, parts).Select(_ => Part(null, inner, depth + 1))],
                random.Next(4) > 0
            );
        }

        return Part("row", StepQueue.Id, 0);
    }

    /// <summary>Pairs of steps of which the first ends before the second begins.</summary>
    public IEnumerable<(string Earlier, string Later)> Order() =>
        Parts
            .SelectMany(part => part.Order())
            .Concat(
                from pair in Kind == "fork"
                    ? []
                    : Parts.Index().SelectMany(one => Parts.Skip(one.Index + 1), (one, later) => (one.Item, later))
                from earlier in pair.Item.All
                from later in pair.later.All
                select (earlier.Name, later.Name)
            );

    public override string ToString() =>
        Name
        + (IsSpecial ? "*" : "")
        + (Parts.Length > 0 ? $"({string.Join(' ', Parts.Select(part => part.ToString()))})" : "");
}
