namespace Loom.Raft.Options;

/// <summary>An option that is a number or a duration, with bounds.</summary>
/// <param name="Name">The property that holds the option.</param>
/// <param name="Default">The value without a setting.</param>
/// <param name="Write">Writes a value for readers (<see cref="OptionText"/>).</param>
/// <param name="Help">What the option is, in one line.</param>
internal sealed record RangeOption<T>(string Name, T Default, Func<T, string> Write, string Help)
    : OptionEntry(Name, Write(Default), Help),
        IOptionValues<T>
    where T : struct, IComparable<T>
{
    /// <summary>The smallest value; null: any.</summary>
    public T? Least { get; init; }

    /// <summary>The largest value; null: any.</summary>
    public T? Most { get; init; }

    /// <summary>Zero is allowed below <see cref="Least"/>: it switches something off.</summary>
    public bool MayBeZero { get; init; }

    /// <summary>Zero is too little, and everything above it is enough.</summary>
    public bool IsPositive { get; init; }

    public override string Bounds => BoundsIn(Write);

    /// <summary>The bounds with values as <paramref name="write"/> writes them.</summary>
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
