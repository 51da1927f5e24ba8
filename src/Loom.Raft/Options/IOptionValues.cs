namespace Loom.Raft.Options;

/// <summary>An entry of an option table that knows the option's default value, and can validate a value.</summary>
internal interface IOptionValues<T>
{
    T Default { get; }

    /// <summary>
    /// Returns a sentence that names the option and the fix if the value is not allowed, and otherwise nothing.
    /// </summary>
    IEnumerable<string> Errors(T value);
}
