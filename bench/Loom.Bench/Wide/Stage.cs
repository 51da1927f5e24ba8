using static System.FormattableString;

namespace Loom.Bench.Wide;

/// <summary>One shape in one size, and the matches that a run has chosen for it.</summary>
/// <param name="Shape">The kind of data.</param>
/// <param name="Records">Its size, or 0 if the shape has none.</param>
/// <param name="HasState">Whether its suite <see cref="Suite.HasState"/>.</param>
/// <param name="Matches">The matches, in the order in which they run.</param>
internal sealed record Stage(Shape Shape, int Records, bool HasState, Match[] Matches)
{
    public string Title => Records == 0 ? Shape.Name : Invariant($"{Records:N0} {Shape.Name}");

    public IEnumerable<Contestant> Contestants => Matches.SelectMany(match => match.Contestants).Distinct();

    public static IEnumerable<Case> CasesOf(Shape shape) => SuiteOf(shape).Cases;

    /// <summary>Returns the stages that the options choose.</summary>
    public static Stage[] Plan(WideOptions options) =>
        [
            .. from shape in options.Shapes
            let sizes = shape.Sizes is [] ? [0] : (options.Records is [] ? shape.Sizes : options.Records)
            from records in sizes
            let matches = MatchesOf(shape, isMain: shape.Name == Shape.Main && records == sizes.Max(), options)
            where matches.Length > 0
            select new Stage(shape, records, SuiteOf(shape).HasState, matches),
        ];

    /// <summary>Which cases a suite has does not depend on its size.</summary>
    private static Suite SuiteOf(Shape shape) => shape.Open(Connections.None, shape.Sizes.FirstOrDefault());

    /// <summary>Reads come first, so that they find the same records whichever writes are chosen.</summary>
    private static Match[] MatchesOf(Shape shape, bool isMain, WideOptions options) =>
        [
            .. from one in CasesOf(shape)
            where options.Only is [] ? one.IsBasic || isMain || options.RunsAllCases : options.Only.Contains(one.Name)
            orderby one.Writes
            from callers in options.Callers is [] || one.IsSingleCall ? one.Callers : options.Callers
            from sides in options.Interfaces.Where(side => one.On(side) is not null).GroupBy(one.PeerOf)
            select new Match(one, callers, new(sides.Key), [.. sides.SelectMany(side => BuildsOf(side, options))]),
        ];

    private static Contestant[] BuildsOf(Side side, WideOptions options) =>
        options.Before is not null && side is Side.Embedded or Side.EfCore
            ? [new(side), new(side, IsEarlierBuild: true)]
            : [new(side)];
}
