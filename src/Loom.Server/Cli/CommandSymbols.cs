using System.CommandLine;

namespace Loom.Server.Cli;

/// <summary>Each call adds its symbols to the command. The help lists them in the order of the calls.</summary>
internal static class CommandSymbols
{
    public static void AddOptions(this Command command, params Option[] options) => Array.ForEach(options, command.Add);

    public static Option<bool> Flag(this Command command, string name, string help) => command.Option<bool>(name, help);

    /// <summary>The help shows <paramref name="helpName"/> for the value, and <paramref name="usual"/> as its default.</summary>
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

    /// <summary>An argument that may be left out.</summary>
    public static Argument<T> Optional<T>(this Command command, string name, string help) =>
        command.Argument<T>(name, help, ArgumentArity.ZeroOrOne);
}
