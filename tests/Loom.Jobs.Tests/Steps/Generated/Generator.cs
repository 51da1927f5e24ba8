using static Loom.Jobs.Tests.Steps.Generated.Statement;

namespace Loom.Jobs.Tests.Steps.Generated;

/// <summary>Draws a workflow. Each parallel branch starts with a delay, so that time decides what happens first.</summary>
internal sealed class Generator(Random random)
{
    private const int MaxDepth = 3;
    private static readonly Statement[] Leaves = [Step, Step, Step, Step, Step, Delay, Delay, Condition, Refused];
    private static readonly Statement[] Containers = [WhenAll, FanOut, Race, Race, Child, Catch, Finally, Finally];

    private int count;

    public Part Draw() => New(Sequence, [.. Enumerable.Range(0, 3).Select(_ => Any(default))]);

    private Part Any(Place place)
    {
        // A parent gets its cancel when its children have ended. That is at once, if their clean-ups take no time.
        if (place is { IsInChild: true, IsInCleanUp: true })
        {
            return NewStep(place);
        }

        Statement[] choices = random.Next(MaxDepth + 1) > place.Depth ? Containers : Leaves;
        Place inner = place with { Depth = place.Depth + 1, IsTopOfCleanUp = false };
        return choices[random.Next(choices.Length)] switch
        {
            Delay => New(Delay),
            Refused when !place.IsInCleanUp => New(Refused),
            Condition when place is { IsInChild: false, IsInCleanUp: false } => New(Condition),
            Child => New(Child, Two(inner with { IsInChild = true })),
            Catch => New(Catch, Two(inner)),
            Finally => New(Finally, Two(inner), Two(inner with { IsInCleanUp = true, IsTopOfCleanUp = true })),
            (WhenAll or FanOut or Race) and var parallel => New(
                parallel,
                [.. Enumerable.Range(0, random.Next(2, 4)).Select(_ => Branch(inner))]
            ),
            _ => NewStep(place),
        };
    }

    private Part Two(Place place) => New(Sequence, Any(place), Any(place));

    private Part Branch(Place place) =>
        New(Sequence, New(Delay) with { Hours = random.Next(1, 60) }, Any(place), New(Delay), Any(place));

    private Part NewStep(Place place) =>
        New(Step) with
        {
            HasUndo = random.Next(3) > 0,
            // Deeper in a clean-up, a failure could be caught or decide a race.
            BreaksOnce = place is { IsTopOfCleanUp: true, IsInChild: false } && random.Next(5) == 0,
            UndoBreaksOnce = !place.IsInChild && random.Next(6) == 0,
        };

    private Part New(Statement statement, params Part[] parts) =>
        new(statement, $"{statement}{count++}", parts) { Hours = random.Next(1, 300), SignalAt = random.Next(1, 600) };

    private readonly record struct Place(int Depth, bool IsInChild, bool IsInCleanUp, bool IsTopOfCleanUp);
}
