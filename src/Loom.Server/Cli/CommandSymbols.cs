using System.CommandLine;

namespace Loom.Server.Cli;

/// <summary>
/// Shorthands that create an option or an argument, and add it to a command. The help lists them in the order of the
/// calls.
/// </summary>
internal static class CommandSymbols
{
    public static void AddOptions(this Command command, params Option[] options) => Array.ForEach(options, command.Add);

    public static Option<bool> Flag(this Command command, string name, string help) => command.Option<bool>(name, help);

    /// <summary>
    /// Adds an option to the command, and returns it. The help shows <paramref name="helpName"/> for its value, and
    /// <paramref name="usual"/> is its default.
    /// </summary>
    public static Option<T> Option<T>(
        this Command command,
        string name,
        string help,
        string? helpName = null,
        T? usual = default
    )
    {
        Option<T> option = new(name) { Description = help, HelpName = helpName };
        option.DefaultValueFactory = Equals(usual, default(T)) ? option.DefaultValueFactory : _ => usual!;
        command.Add(option);
        return option;
    }

    public static Argument<T> Argument<T>(this Command command, string name, string help, ArgumentArity? arity = null)
    {
        Argument<T> argument = new(name) { Description = help, Arity = arity ?? ArgumentArity.ExactlyOne };
        command.Add(argument);
        return argument;
    }

    /// <summary>Adds an argument that may be omitted, and returns it.</summary>
    public static Argument<T> Optional<T>(this Command command, string name, string help) =>
        command.Argument<T>(name, help, ArgumentArity.ZeroOrOne);
}
