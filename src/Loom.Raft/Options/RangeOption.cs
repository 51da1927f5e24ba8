namespace Loom.Raft.Options;

/// <summary>An option that is a number or a duration, with bounds.</summary>
/// <param name="Name">The name of the property that holds the option.</param>
/// <param name="Default">The value that is used if the option is not set.</param>
/// <param name="Write">Formats a value for users (see <see cref="OptionText"/>).</param>
/// <param name="Help">A description of the option, in one line.</param>
internal sealed record RangeOption<T>(string Name, T Default, Func<T, string> Write, string Help)
    : OptionEntry(Name, Write(Default), Help),
        IOptionValues<T>
    where T : struct, IComparable<T>
{
    /// <summary>The smallest allowed value, or null if there is no lower bound.</summary>
    public T? Least { get; init; }

    /// <summary>The largest allowed value, or null if there is no upper bound.</summary>
    public T? Most { get; init; }

    /// <summary>
    /// True if zero is allowed although it is below <see cref="Least"/>, because zero turns the feature off.
    /// </summary>
    public bool MayBeZero { get; init; }

    /// <summary>True if the value must be greater than zero, and has no other lower bound.</summary>
    public bool IsPositive { get; init; }

    public override string Bounds => BoundsIn(Write);

    /// <summary>
    /// Returns a text that says which values are allowed, with each bound formatted by <paramref name="write"/>.
    /// </summary>
    public string BoundsIn(Func<T, string> write) =>
        (Least, Most) switch
        {
            ({ } least, { } most) => $"{(MayBeZero ? "0, or " : "")}{write(least)} to {write(most)}",
            ({ } least, null) => $"{(MayBeZero ? "0, or " : "")}at least {write(least)}",
            (null, { } most) => $"at most {write(most)}",
            _ => IsPositive ? "more than 0" : "",
        };

    public bool IsTooSmall(T value) =>
        (Least is { } least && value.CompareTo(least) < 0 && !(MayBeZero && value.CompareTo(default) == 0))
        || (IsPositive && value.CompareTo(default) <= 0);

    public bool IsTooLarge(T value) => Most is { } most && value.CompareTo(most) > 0;

    public IEnumerable<string> Errors(T value) =>
        IsTooSmall(value) || IsTooLarge(value)
            ? [$"{Name} is {Write(value)}: use {Bounds}; the default is {DefaultText}."]
            : [];
}
