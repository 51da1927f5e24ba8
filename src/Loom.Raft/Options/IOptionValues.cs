namespace Loom.Raft.Options;

/// <summary>An option whose entry knows its default and its allowed values.</summary>
internal interface IOptionValues<T>
{
    T Default { get; }

    /// <summary>A sentence that names the option and the fix; none when the value is allowed.</summary>
    IEnumerable<string> Errors(T value);
}
