namespace Loom.Raft.Options;

/// <summary>An option that is a text.</summary>
internal sealed record TextOption(string Name, string Default, string Help)
    : OptionEntry(Name, $"\"{Default}\"", Help),
        IOptionValues<string>
{
    public IEnumerable<string> Errors(string value) => [];
}
